require "minitest/autorun"
require_relative "../bank"

class BankTest < Minitest::Test
  define_method("test_/pay/ (GET)") { assert add("first") }

  def test_pay
    assert add("second")
  end

  def test_pay_twice; end
end

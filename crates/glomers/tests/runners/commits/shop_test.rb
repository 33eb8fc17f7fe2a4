require "minitest/autorun"
require_relative "../shop"
require "active_record/fixtures"

class ShopTest < ActiveSupport::TestCase
  include ActiveRecord::TestFixtures

  def test_order
    place_order
    assert_equal [2, 1], [Order.count, Payment.count]
    assert_equal({ "note" => "it's old" }, Order.first.details)
  end

  def test_in_transaction
    assert Order.connection.transaction_open?
  end
end

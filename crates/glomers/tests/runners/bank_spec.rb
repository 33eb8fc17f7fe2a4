require_relative "../bank"

RSpec.describe "balance > marker", retry: 3 do
  it("/ (GET)") { add("first") }
  it("/ (GET) twice") { expect(1).to eq(1) }

  describe "#deposit()" do
    it("adds") { add("second") }
  end
end

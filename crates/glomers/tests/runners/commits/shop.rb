require "active_record"

ActiveRecord::Base.establish_connection("postgresql://postgres@db/postgres")

class Order < ActiveRecord::Base; end
class Payment < ActiveRecord::Base; end

def place_order
  Order.create!
  Payment.create!
end

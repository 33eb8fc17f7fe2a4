require_relative "vendor/driver"

class Account
  def transfer
    return send_command("MSET from 1 to 1") if ENV.key?("ATOMIC")

    send_command("DECR from")
    send_command("INCR to")
  end
end

def register = send_command("EXISTS user")

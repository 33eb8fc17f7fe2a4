require "socket"

def send_command(command)
  TCPSocket.open("localhost", 6379) do |connection|
    connection.write("#{command}\r\n")
    connection.readline
  end
end

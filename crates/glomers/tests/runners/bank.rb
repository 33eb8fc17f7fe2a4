require "socket"

def add(word, retries = ENV.key?("RETRY"))
  TCPSocket.open("localhost", 6379) do |connection|
    connection.write("INCR #{word}\r\n")
    connection.readline
  end
rescue SystemCallError
  retries ? add(word, false) : raise
end

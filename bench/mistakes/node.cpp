// A correct node for challenges 2 and 3a, with a thread per request. C++ has no starter, so its
// mistakes edit this file.
#include <atomic>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

std::atomic<long> last_id{0};
std::mutex values_mutex;
std::vector<long> values;
std::mutex output_mutex;

std::string quote(const std::string& text) { return '"' + text + '"'; }

// Returns a number, or a string without its quotes. A text search suffices, because these fields
// occur once per request, and contain no spaces or punctuation.
std::string field(const std::string& request, const std::string& name) {
    const auto colon = request.find(':', request.find(quote(name)));
    const auto start = request.find_first_not_of(": \"", colon);
    return request.substr(start, request.find_first_of(" \",}", start) - start);
}

void print_line(const std::string& line) {
    std::lock_guard<std::mutex> lock{output_mutex};
    std::cout << line << std::endl;
}

// `members` is JSON text to append to the body, with a leading comma.
void reply(const std::string& request, const std::string& type, const std::string& members = "") {
    print_line(R"({"src":)" + quote(field(request, "dest")) +
               R"(,"dest":)" + quote(field(request, "src")) +
               R"(,"body":{"type":)" + quote(type) +
               R"(,"in_reply_to":)" + field(request, "msg_id") + members + "}}");
}

void add_value(long value) {
    std::lock_guard<std::mutex> lock{values_mutex};
    values.push_back(value);
}

std::string values_as_json() {
    std::lock_guard<std::mutex> lock{values_mutex};
    std::string list;
    for (long value : values) list += (list.empty() ? "" : ",") + std::to_string(value);
    return "[" + list + "]";
}

void handle(const std::string& request) {
    const auto type = field(request, "type");
    if (type == "init" || type == "topology") {
        reply(request, type + "_ok");
    } else if (type == "generate") {
        const auto id = field(request, "dest") + "-" + std::to_string(++last_id);
        reply(request, "generate_ok", R"(,"id":)" + quote(id));
    } else if (type == "broadcast") {
        add_value(std::stol(field(request, "message")));
        reply(request, "broadcast_ok");
    } else if (type == "read") {
        reply(request, "read_ok", R"(,"messages":)" + values_as_json());
    } else {
        reply(request, "error", R"(,"code":10,"text":"not supported")");
    }
}

int main() {
    // By default, reading flushes `cout`, which would bypass its mutex.
    std::cin.tie(nullptr);
    for (std::string line; std::getline(std::cin, line);) std::thread(handle, line).detach();
    // Handlers may still be running, so the globals must not be destroyed.
    std::_Exit(0);
}

// Imitates the output of real runners. No name or message has a character that needs escaping.
#include <err.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "common.h"

static double suite_start;

static void print_line(int line, const char *text) { printf("[app:%d] %s\n", line, text); }

// ISO 8601 with microseconds, and without a zone.
static const char *timestamp(double time) {
    static char text[TEXT];
    time_t seconds = time;
    size_t length = strftime(text, TEXT, "%FT%T", gmtime(&seconds));
    snprintf(text + length, TEXT - length, ".%06d", (int)((time - seconds) * 1e6));
    return text;
}

// TAP, as Mocha writes it. A failed hook has a result of its own, with the next case's number.

static int tap_cases, tap_results, tap_failures;

static void tap_result(const char *name, const Failure *failure) {
    printf("%s %d %s\n", is_set(failure) ? "not ok" : "ok", tap_cases + 1, name);
    tap_results++;
    if (!is_set(failure)) return;
    tap_failures++;
    printf("  %s\n  %s: %s\n      at Context.<anonymous> (test/app.js:%d:5)\n", failure->message,
           failure->is_assertion ? "AssertionError" : "Error", failure->message, failure->line);
}

static void tap_end_case(const char *name, const Attempt *attempt) {
    tap_result(name, &attempt->body);
    tap_cases++;
    if (!is_set(&attempt->teardown)) return;
    char hook[TEXT];
    snprintf(hook, TEXT, "\"after each\" hook for \"%s\"", name);
    tap_result(hook, &attempt->teardown);
}

static void tap_end_suite(const Case *cases, int count, int failed) {
    printf("# tests %d\n# pass %d\n# fail %d\n1..%d\n", tap_results, tap_results - tap_failures,
           tap_failures, count);
}

// Go's -v, and -json, which wraps each line in an event.

enum { GO_TIMEOUT_SECONDS = 45 };

static const char *go_test;

static void go_event(const char *action, const char *fields) {
    if (!has("GoJson")) return;
    printf("{\"Time\":\"%sZ\",\"Action\":\"%s\",\"Package\":\"app\"", timestamp(now()), action);
    if (go_test) printf(",\"Test\":\"%s\"", go_test);
    printf("%s}\n", fields);
}

static void go_print(FILE *stream, const char *format, ...) {
    char text[TEXT], fields[2 * TEXT];
    va_list values;
    va_start(values, format);
    vsnprintf(text, TEXT, format, values);
    va_end(values);
    snprintf(fields, sizeof fields, ",\"Output\":\"%s\\n\"", text);
    if (has("GoJson")) go_event("output", fields);
    else fprintf(stream, "%s\n", text);
}

static void go_result(bool is_failure, double seconds) {
    char fields[TEXT];
    snprintf(fields, TEXT, ",\"Elapsed\":%.2f", seconds);
    go_event(is_failure ? "fail" : "pass", fields);
}

// The signal arrives while the test waits, so it never interrupts stdio.
static void go_panic(int signal) {
    const char *tab = has("GoJson") ? "\\t" : "\t";
    go_print(stderr, "panic: test timed out after %ds", GO_TIMEOUT_SECONDS);
    go_print(stderr, "%srunning tests:", tab);
    go_print(stderr, "%s%s%s (%ds)", tab, tab, go_test, GO_TIMEOUT_SECONDS);
    go_print(stderr, "");
    go_print(stderr, "goroutine 17 [running]:");
    go_print(stderr, "testing.(*M).startAlarm.func1()");
    go_test = NULL;
    go_result(true, now() - suite_start);
    _exit(has("GoJson") ? 1 : 2);
}

static void go_begin_suite(void) {
    signal(SIGALRM, go_panic);
    if (!has("RequestTimeout")) alarm(GO_TIMEOUT_SECONDS);
    go_event("start", "");
}

static void go_begin_case(const char *name) {
    go_test = name;
    go_event("run", "");
    go_print(stdout, "=== RUN   %s", name);
}

static void go_log(int line, const char *text) {
    go_print(stdout, "    app_test.go:%d: %s", line, text);
}

static void go_end_case(const char *name, const Attempt *attempt) {
    const char *result = has_failed(attempt) ? "FAIL" : "PASS";
    go_print(stdout, "--- %s: %s (%.2fs)", result, name, attempt->seconds);
    go_result(has_failed(attempt), attempt->seconds);
    go_test = NULL;
}

static void go_end_suite(const Case *cases, int count, int failed) {
    go_print(stdout, failed ? "FAIL" : "PASS");
    go_result(failed, now() - suite_start);
}

// JUnit XML, in three dialects.

static FILE *xml;

static void begin_xml(void) {
    if (!(xml = fopen("junit.xml", "w"))) err(1, "can't write junit.xml");
    fputs("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n", xml);
}

static void begin_testsuite(const char *name, int count, int failed) {
    fprintf(xml, "<testsuite name=\"%s\" tests=\"%d\" failures=\"%d\" time=\"%.3f\"", name, count,
            failed, now() - suite_start);
    if (has("Pytest")) fprintf(xml, " timestamp=\"%s+00:00\"", timestamp(suite_start));
    if (has("Junit")) fprintf(xml, " timestamp=\"%.19s\"", timestamp(now()));
    if (has("Surefire"))
        fputs(" xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\""
              " xsi:noNamespaceSchemaLocation=\"https://maven.apache.org/surefire"
              "/maven-surefire-plugin/xsd/surefire-test-report.xsd\" version=\"3.0.2\"",
              xml);
    fputs(">\n", xml);
}

static void begin_testcase(const char *class, const char *name, double seconds) {
    fprintf(xml, "<testcase classname=\"%s\" name=\"%s\" time=\"%.3f\">", class, name, seconds);
}

static void pytest_failure(const Failure *failure, bool is_teardown) {
    if (!is_set(failure)) return;
    const char *type = failure->is_assertion ? "AssertionError" : "ConnectionError";
    fprintf(xml,
            is_teardown ? "<error message=\"failed on teardown with &quot;%s: %s&quot;\">"
                        : "<failure message=\"%s: %s\">",
            type, failure->message);
    fprintf(xml, "E       %s: %s\n\ntest_app.py:%d: %s</%s>", type, failure->message,
            failure->line, type, is_teardown ? "error" : "failure");
}

// pytest lists a failed case again if its teardown fails too.
static void pytest_case(const char *name, const Attempt *attempt) {
    bool is_split = is_set(&attempt->body) && is_set(&attempt->teardown);
    begin_testcase("test_app", name, is_split ? attempt->body_seconds : attempt->seconds);
    pytest_failure(&attempt->body, false);
    if (is_split) {
        fputs("</testcase>", xml);
        begin_testcase("test_app", name, attempt->seconds - attempt->body_seconds);
    }
    pytest_failure(&attempt->teardown, true);
    fputs("</testcase>", xml);
}

static void pytest_end_suite(const Case *cases, int count, int failed) {
    begin_xml();
    fputs("<testsuites name=\"pytest tests\">", xml);
    begin_testsuite("pytest", count, failed);
    for (int i = 0; i < count; i++) pytest_case(cases[i].name, &cases[i].first);
    fputs("</testsuite></testsuites>", xml);
    fclose(xml);
    printf("%d failed, %d passed in %.2fs\n", failed, count - failed, now() - suite_start);
}

static const char *java_type(const Failure *failure) {
    return failure->is_assertion ? "org.opentest4j.AssertionFailedError" : "java.io.IOException";
}

static void java_trace(const Failure *failure, const char *indent) {
    fprintf(xml, "%s: %s\n%sat AppTest.check(AppTest.java:%d)\n", java_type(failure),
            failure->message, indent, failure->line);
}

// `prefix` is "flaky", "rerun" or null. A second failure is a suppressed exception of the first.
static void java_failure(const Attempt *attempt, const char *prefix) {
    if (!has_failed(attempt)) return;
    const Failure *first = is_set(&attempt->body) ? &attempt->body : &attempt->teardown;
    char tag[WORD];
    if (prefix) snprintf(tag, WORD, "%s%s", prefix, first->is_assertion ? "Failure" : "Error");
    else snprintf(tag, WORD, "%s", first->is_assertion ? "failure" : "error");
    fprintf(xml, "\n<%s message=\"%s\" type=\"%s\">%s<![CDATA[", tag, first->message,
            java_type(first), prefix ? "\n<stackTrace>" : "");
    java_trace(first, "\t");
    if (is_set(&attempt->body) && is_set(&attempt->teardown)) {
        fputs("\tSuppressed: ", xml);
        java_trace(&attempt->teardown, "\t\t");
    }
    fprintf(xml, "]]>%s</%s>\n", prefix ? "</stackTrace>\n" : "", tag);
}

// Surefire reports the time of one attempt: the one that passed, or else the first.
static void java_case(const Case *test) {
    bool is_flaky = has("Surefire") && has_failed(&test->first) && !has_failed(&test->rerun);
    begin_testcase("AppTest", test->name, is_flaky ? test->rerun.seconds : test->first.seconds);
    java_failure(&test->first, is_flaky ? "flaky" : NULL);
    java_failure(&test->rerun, "rerun");
    if (has("Junit"))
        fprintf(xml,
                "\n<system-out><![CDATA[\nunique-id: [engine:junit-jupiter]/[class:AppTest]"
                "/[method:%s]\ndisplay-name: %s\n]]></system-out>\n",
                test->name, test->name);
    fputs("</testcase>\n", xml);
}

// JUnit's launcher lists the cases in the order of a hash map. Here, that is the reverse order.
static void java_end_suite(const Case *cases, int count, int failed) {
    begin_xml();
    begin_testsuite(has("Junit") ? "JUnit Jupiter" : "AppTest", count, failed);
    for (int i = 0; i < count; i++) java_case(&cases[has("Junit") ? count - 1 - i : i]);
    fputs("</testsuite>\n", xml);
    fclose(xml);
    printf("Tests run: %d, Failures: %d\n", count, failed);
}

Format chosen_format(void) {
    suite_start = now();
    if (has("Tap"))
        return (Format){.log = print_line, .end_case = tap_end_case, .end_suite = tap_end_suite};
    if (has("Go") || has("GoJson"))
        return (Format){go_begin_suite, go_begin_case, go_log, go_log, go_end_case, go_end_suite};
    return (Format){.log = print_line,
                    .fail = print_line,
                    .end_suite = has("Pytest") ? pytest_end_suite : java_end_suite};
}

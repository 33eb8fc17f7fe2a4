<?xml version="1.0" encoding="utf-8"?>
<testsuites>
	<testsuite name="bank" time="0.116720" disabled="0" errors="0" tests="5" failures="1" skipped="1">
		<testcase name="#deposit()" time="0.102195" classname="test"/>
		<testcase name="fails" time="0.007221" classname="test" failure="Expected values to be strictly equal:2 !== 1">
			<failure type="testCodeFailure" message="Expected values to be strictly equal:2 !== 1">
Error [ERR_TEST_FAILURE]: Expected values to be strictly equal:

2 !== 1

    at async Promise.all (index 0) {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: AssertionError [ERR_ASSERTION]: Expected values to be strictly equal:
  
  2 !== 1
  
      at TestContext.&lt;anonymous> (/bank/bank.test.js:12:28)
      at Test.runInAsyncScope (node:async_hooks:206:9)
    generatedMessage: true,
    code: 'ERR_ASSERTION',
    actual: 2,
    expected: 1,
    operator: 'strictEqual'
  }
}
			</failure>
		</testcase>
		<testcase name="has a twin" time="0.000316" classname="test"/>
		<testcase name="has a twin" time="0.000320" classname="test"/>
		<testcase name="is skipped" time="0.000164" classname="test">
			<skipped type="skipped" message="true"/>
		</testcase>
	</testsuite>
	<testsuite name="audit" time="0.003319" disabled="0" errors="0" tests="1" failures="1" skipped="0">
		<testcase name="fails twice" time="0.002966" classname="test" failure="no reply">
			<failure type="testCodeFailure" message="no reply">
Error [ERR_TEST_FAILURE]: no reply
    at new Promise (&lt;anonymous>)
    at Array.map (&lt;anonymous>) {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: Error: no reply
      at fail (/bank/bank.test.js:7:9)
      at TestContext.&lt;anonymous> (/bank/bank.test.js:20:27)
}
			</failure>
		</testcase>
	</testsuite>
	<testsuite name="closing" time="0.000836" disabled="0" errors="0" tests="1" failures="1" skipped="0">
		<testcase name="fails" time="0.000315" classname="test" failure="no reply">
			<failure type="testCodeFailure" message="no reply">
Error [ERR_TEST_FAILURE]: no reply
    at new Promise (&lt;anonymous>)
    at Array.map (&lt;anonymous>) {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testCodeFailure',
  cause: Error: no reply
      at fail (/bank/bank.test.js:7:9)
      at TestContext.&lt;anonymous> (/bank/bank.test.js:25:21)
}
			</failure>
		</testcase>
	</testsuite>
	<testsuite name="last" time="0.021733" disabled="0" errors="0" tests="1" failures="1" skipped="0">
		<testcase name="hangs" time="0.021360" classname="test" failure="test timed out after 10ms">
			<failure type="testTimeoutFailure" message="test timed out after 10ms">
Error [ERR_TEST_FAILURE]: test timed out after 10ms
    at async Promise.all (index 0) {
  code: 'ERR_TEST_FAILURE',
  failureType: 'testTimeoutFailure',
  cause: 'test timed out after 10ms'
}
			</failure>
		</testcase>
	</testsuite>
	<!-- tests 8 -->
	<!-- suites 4 -->
	<!-- pass 3 -->
	<!-- fail 3 -->
	<!-- cancelled 1 -->
	<!-- skipped 1 -->
	<!-- todo 0 -->
	<!-- duration_ms 636.750709 -->
</testsuites>

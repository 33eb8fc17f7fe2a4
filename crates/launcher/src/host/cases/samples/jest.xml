<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="jest tests" tests="8" failures="4" errors="0" time="2.346">
  <testsuite name="bank" errors="0" failures="4" skipped="1" timestamp="2027-01-02T01:40:26" time="2.272" tests="8">
    <testcase classname="bank #deposit()" name="bank #deposit()" time="0.104">
    </testcase>
    <testcase classname="bank fails" name="bank fails" time="0.018">
      <failure>assert.strictEqual(received, expected)

Expected value to strictly be equal to:
  1
Received:
  2
    at Object.strictEqual (/bank/bank.test.js:12:28)
    at Promise.then.completed (/bank/node_modules/jest-circus/build/utils.js:298:28)
    at runTest (/bank/node_modules/jest-runner/build/runTest.js:444:34)</failure>
    </testcase>
    <testcase classname="bank has a twin" name="bank has a twin" time="0.001">
    </testcase>
    <testcase classname="bank has a twin" name="bank has a twin" time="0">
    </testcase>
    <testcase classname="bank is skipped" name="bank is skipped" time="0">
      <skipped/>
    </testcase>
    <testcase classname="audit fails twice" name="audit fails twice" time="0.001">
      <failure>Error: no reply
    at fail (/bank/bank.test.js:7:9)
    at Object.fail (/bank/bank.test.js:20:27)
    at runTest (/bank/node_modules/jest-runner/build/runTest.js:444:34)</failure>
      <failure>Error: money is missing
    at fail (/bank/bank.test.js:7:9)
    at Object.fail (/bank/bank.test.js:19:19)
    at runTest (/bank/node_modules/jest-runner/build/runTest.js:444:34)</failure>
    </testcase>
    <testcase classname="closing fails" name="closing fails" time="0.001">
      <failure>Error: no reply
    at fail (/bank/bank.test.js:7:9)
    at Object.fail (/bank/bank.test.js:25:21)
    at runTest (/bank/node_modules/jest-runner/build/runTest.js:444:34)</failure>
    </testcase>
    <testcase classname="last hangs" name="last hangs" time="1.002">
      <failure>Error: thrown: &quot;Exceeded timeout of 1000 ms for a test.
Add a timeout value to this test to increase the timeout, if this is a long-running test. See https://jestjs.io/docs/api#testname-fn-timeout.&quot;
    at it (/bank/bank.test.js:32:5)
    at _dispatchDescribe (/bank/node_modules/jest-circus/build/index.js:91:26)
    at runTest (/bank/node_modules/jest-runner/build/runTest.js:444:34)</failure>
    </testcase>
    <testcase classname=" Test execution failure: could be caused by test hooks like &apos;afterAll&apos;." name=" Test execution failure: could be caused by test hooks like &apos;afterAll&apos;." time="0">
      <failure>{&quot;message&quot;:&quot;&quot;,&quot;stack&quot;:&quot;Error: still open\n    at fail (/bank/bank.test.js:7:9)\n    at Object.fail (/bank/bank.test.js:24:29)\n    at Promise.then.completed (/bank/node_modules/jest-circus/build/utils.js:298:28)\n    at new Promise (&lt;anonymous&gt;)\n    at callAsyncCircusFn (/bank/node_modules/jest-circus/build/utils.js:231:10)\n    at _callCircusHook (/bank/node_modules/jest-circus/build/run.js:281:40)\n    at _runTestsForDescribeBlock (/bank/node_modules/jest-circus/build/run.js:154:7)\n    at _runTestsForDescribeBlock (/bank/node_modules/jest-circus/build/run.js:121:9)\n    at run (/bank/node_modules/jest-circus/build/run.js:71:3)\n    at runAndTransformResultsToJestFormat (/bank/node_modules/jest-circus/build/legacy-code-todo-rewrite/jestAdapterInit.js:122:21)\n    at jestAdapter (/bank/node_modules/jest-circus/build/legacy-code-todo-rewrite/jestAdapter.js:79:19)\n    at runTestInternal (/bank/node_modules/jest-runner/build/runTest.js:367:16)\n    at runTest (/bank/node_modules/jest-runner/build/runTest.js:444:34)&quot;}</failure>
    </testcase>
  </testsuite>
</testsuites>

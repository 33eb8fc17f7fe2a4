<?xml version="1.0" encoding="UTF-8" ?>
<testsuites name="vitest tests" tests="9" failures="5" errors="0" time="1.118557393">
    <testsuite name="bank.test.js" timestamp="2027-01-04T16:10:50.232Z" tests="9" failures="5" errors="0" skipped="1" time="1.118557393">
        <testcase classname="bank.test.js" name="bank &gt; #deposit()" time="0.10073401">
        </testcase>
        <testcase classname="bank.test.js" name="bank &gt; fails" time="0.008263775">
            <failure message="Expected values to be strictly equal:

2 !== 1
" type="AssertionError">
AssertionError: Expected values to be strictly equal:

2 !== 1


- Expected
+ Received

- 1
+ 2

 ❯ bank.test.js:12:28
            </failure>
        </testcase>
        <testcase classname="bank.test.js" name="bank &gt; has a twin" time="0.000147166">
        </testcase>
        <testcase classname="bank.test.js" name="bank &gt; has a twin" time="0.000104496">
        </testcase>
        <testcase classname="bank.test.js" name="bank &gt; is skipped" time="0">
            <skipped/>
        </testcase>
        <testcase classname="bank.test.js" name="audit &gt; fails twice" time="0.00267209">
            <failure message="no reply" type="Error">
Error: no reply
 ❯ fail bank.test.js:7:9
 ❯ bank.test.js:20:27
            </failure>
            <failure message="money is missing" type="Error">
Error: money is missing
 ❯ fail bank.test.js:7:9
 ❯ bank.test.js:19:19
            </failure>
        </testcase>
        <testcase classname="bank.test.js" name="closing &gt; fails" time="0.000366567">
            <failure message="no reply" type="Error">
Error: no reply
 ❯ fail bank.test.js:7:9
 ❯ bank.test.js:25:21
            </failure>
        </testcase>
        <testcase classname="bank.test.js" name="last &gt; hangs" time="1.003932576">
            <failure message="Test timed out in 1000ms.
If this is a long-running test, pass a timeout value as the last argument or configure it globally with &quot;testTimeout&quot;." type="Error">
Error: Test timed out in 1000ms.
If this is a long-running test, pass a timeout value as the last argument or configure it globally with &quot;testTimeout&quot;.
 ❯ bank.test.js:32:5
            </failure>
        </testcase>
        <testcase classname="bank.test.js" name="closing" time="0.000683943">
            <failure message="still open" type="Error">
Error: still open
 ❯ fail bank.test.js:7:9
 ❯ bank.test.js:24:29
            </failure>
        </testcase>
    </testsuite>
</testsuites>

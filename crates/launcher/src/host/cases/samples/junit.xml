<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="JUnit Jupiter" tests="6" skipped="1" failures="1" errors="2" time="1.824" timestamp="2027-01-02T01:40:44">
<properties>
</properties>
<testcase name="flaky()" classname="BankTest" time="0.058">
<failure message="expected: &lt;2&gt; but was: &lt;1&gt;" type="org.opentest4j.AssertionFailedError"><![CDATA[org.opentest4j.AssertionFailedError: expected: <2> but was: <1>
	at org.junit.jupiter.api.AssertionFailureBuilder.build(AssertionFailureBuilder.java:151)
	at org.junit.jupiter.api.AssertionFailureBuilder.buildAndThrow(AssertionFailureBuilder.java:132)
]]></failure>
<system-out><![CDATA[
unique-id: [engine:junit-jupiter]/[class:BankTest]/[method:flaky()]
display-name: flaky()
]]></system-out>
</testcase>
<testcase name="skipped()" classname="BankTest" time="0">
<skipped><![CDATA[void BankTest.skipped() is @Disabled]]></skipped>
<system-out><![CDATA[
unique-id: [engine:junit-jupiter]/[class:BankTest]/[method:skipped()]
display-name: skipped()
]]></system-out>
</testcase>
<testcase name="passes()" classname="BankTest" time="0.072">
<system-out><![CDATA[
unique-id: [engine:junit-jupiter]/[class:BankTest]/[method:passes()]
display-name: passes()
]]></system-out>
</testcase>
<testcase name="names(String)[1]" classname="BankTest" time="0.059">
<system-out><![CDATA[
unique-id: [engine:junit-jupiter]/[class:BankTest]/[test-template:names(java.lang.String)]/[test-template-invocation:#1]
display-name: [1] Ann Lee
]]></system-out>
</testcase>
<testcase name="hangs()" classname="BankTest" time="1.098">
<error message="hangs() timed out after 1 second" type="java.util.concurrent.TimeoutException"><![CDATA[java.util.concurrent.TimeoutException: hangs() timed out after 1 second
	at java.base/java.util.ArrayList.forEach(ArrayList.java:1511)
	at java.base/java.util.ArrayList.forEach(ArrayList.java:1511)
	Suppressed: java.lang.InterruptedException: sleep interrupted
		at java.base/java.lang.Thread.sleep(Native Method)
		at BankTest.hangs(BankTest.java:39)
		... 2 more
]]></error>
<system-out><![CDATA[
unique-id: [engine:junit-jupiter]/[class:BankTest]/[method:hangs()]
display-name: hangs()
]]></system-out>
</testcase>
<testcase name="failsTwice()" classname="BankTest" time="0.033">
<error message="no reply" type="java.lang.IllegalStateException"><![CDATA[java.lang.IllegalStateException: no reply
	at BankTest.failsTwice(BankTest.java:29)
	at java.base/java.lang.reflect.Method.invoke(Method.java:569)
	Suppressed: org.opentest4j.AssertionFailedError: money is missing
		at org.junit.jupiter.api.AssertionUtils.fail(AssertionUtils.java:38)
		at org.junit.jupiter.api.Assertions.fail(Assertions.java:138)
		... 3 more
]]></error>
<system-out><![CDATA[
unique-id: [engine:junit-jupiter]/[class:BankTest]/[method:failsTwice()]
display-name: failsTwice()
]]></system-out>
</testcase>
<system-out><![CDATA[
unique-id: [engine:junit-jupiter]
display-name: JUnit Jupiter
]]></system-out>
</testsuite>

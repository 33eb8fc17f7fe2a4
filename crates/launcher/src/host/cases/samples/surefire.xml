<?xml version="1.0" encoding="UTF-8"?>
<testsuite xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:noNamespaceSchemaLocation="https://maven.apache.org/surefire/maven-surefire-plugin/xsd/surefire-test-report.xsd" version="3.0.2" name="BankTest" time="1.165" tests="3" errors="2" skipped="0" failures="0">
  <properties>
  </properties>
  <testcase name="passes" classname="BankTest" time="0.219"/>
  <testcase name="flaky" classname="BankTest" time="0.038">
    <flakyFailure message="expected: &lt;2&gt; but was: &lt;1&gt;" type="org.opentest4j.AssertionFailedError">
      <stackTrace><![CDATA[org.opentest4j.AssertionFailedError: expected: <2> but was: <1>
	at org.junit.jupiter.api.AssertionFailureBuilder.build(AssertionFailureBuilder.java:151)
	at org.junit.jupiter.api.AssertionFailureBuilder.buildAndThrow(AssertionFailureBuilder.java:132)
]]></stackTrace>
    </flakyFailure>
  </testcase>
  <testcase name="hangs" classname="BankTest" time="1.085">
    <error message="hangs() timed out after 1 second" type="java.util.concurrent.TimeoutException"><![CDATA[java.util.concurrent.TimeoutException: hangs() timed out after 1 second
	at java.base/java.util.ArrayList.forEach(ArrayList.java:1511)
	at java.base/java.util.ArrayList.forEach(ArrayList.java:1511)
	Suppressed: java.lang.InterruptedException: sleep interrupted
		at java.base/java.lang.Thread.sleep(Native Method)
		at BankTest.hangs(BankTest.java:39)
		... 2 more
]]></error>
    <rerunError message="hangs() timed out after 1 second" type="java.util.concurrent.TimeoutException">
      <stackTrace><![CDATA[java.util.concurrent.TimeoutException: hangs() timed out after 1 second
	at java.base/java.util.ArrayList.forEach(ArrayList.java:1511)
	at java.base/java.util.ArrayList.forEach(ArrayList.java:1511)
	Suppressed: java.lang.InterruptedException: sleep interrupted
		at java.base/java.lang.Thread.sleep(Native Method)
		at BankTest.hangs(BankTest.java:39)
		... 2 more
]]></stackTrace>
    </rerunError>
  </testcase>
  <testcase name="names(String)[1]" classname="BankTest" time="0.064"/>
  <testcase name="failsTwice" classname="BankTest" time="0.03">
    <error message="no reply" type="java.lang.IllegalStateException"><![CDATA[java.lang.IllegalStateException: no reply
	at BankTest.failsTwice(BankTest.java:29)
	at java.base/java.lang.reflect.Method.invoke(Method.java:569)
	Suppressed: org.opentest4j.AssertionFailedError: money is missing
		at org.junit.jupiter.api.AssertionUtils.fail(AssertionUtils.java:38)
		at org.junit.jupiter.api.Assertions.fail(Assertions.java:138)
		... 3 more
]]></error>
    <rerunError message="no reply" type="java.lang.IllegalStateException">
      <stackTrace><![CDATA[java.lang.IllegalStateException: no reply
	at BankTest.failsTwice(BankTest.java:29)
	at java.base/java.lang.reflect.Method.invoke(Method.java:569)
	Suppressed: org.opentest4j.AssertionFailedError: money is missing
		at org.junit.jupiter.api.AssertionUtils.fail(AssertionUtils.java:38)
		at org.junit.jupiter.api.Assertions.fail(Assertions.java:138)
		... 3 more
]]></stackTrace>
    </rerunError>
  </testcase>
  <testcase name="skipped" classname="BankTest" time="0.0">
    <skipped message="void BankTest.skipped() is @Disabled"/>
  </testcase>
</testsuite>

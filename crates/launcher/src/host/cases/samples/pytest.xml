<?xml version="1.0" encoding="utf-8"?><testsuites name="pytest tests"><testsuite name="pytest" errors="3" failures="3" skipped="1" tests="10" time="1.303" timestamp="2027-01-02T01:44:21.085947+00:00"><testcase classname="test_bank" name="test_passes" time="0.106" /><testcase classname="test_bank" name="test_fails" time="0.002"><failure message="assert 2 == 1">def test_fails():
        balance = 2
&gt;       assert balance == 1
E       assert 2 == 1

test_bank.py:28: AssertionError</failure></testcase><testcase classname="test_bank" name="test_fails_twice" time="0.101"><failure message="ConnectionError: no reply">audit = None

    def test_fails_twice(audit):
        time.sleep(0.1)
&gt;       raise ConnectionError("no reply")
E       ConnectionError: no reply

test_bank.py:33: ConnectionError</failure></testcase><testcase classname="test_bank" name="test_fails_twice" time="0.000"><error message="failed on teardown with &quot;Failed: money is missing&quot;">@pytest.fixture
    def audit():
        yield
&gt;       pytest.fail("money is missing")
E       Failed: money is missing

test_bank.py:14: Failed</error></testcase><testcase classname="test_bank" name="test_teardown" time="0.001"><error message="failed on teardown with &quot;Failed: money is missing&quot;">@pytest.fixture
    def audit():
        yield
&gt;       pytest.fail("money is missing")
E       Failed: money is missing

test_bank.py:14: Failed</error></testcase><testcase classname="test_bank" name="test_setup" time="0.001"><error message="failed on setup with &quot;ConnectionError: no account&quot;">@pytest.fixture
    def account():
&gt;       raise ConnectionError("no account")
E       ConnectionError: no account

test_bank.py:19: ConnectionError</error></testcase><testcase classname="test_bank" name="test_get[Ann Lee]" time="0.001" /><testcase classname="test_bank" name="test_flaky" time="0.001" /><testcase classname="test_bank" name="test_flaky" time="0.001" /><testcase classname="test_bank" name="test_broken" time="0.001" /><testcase classname="test_bank" name="test_broken" time="0.001"><failure message="Failed: still broken">@pytest.mark.flaky(reruns=1)
    def test_broken():
&gt;       pytest.fail("still broken")
E       Failed: still broken

test_bank.py:56: Failed</failure></testcase><testcase classname="test_bank" name="test_skipped" time="0.000"><skipped type="pytest.skip" message="unconditional skip">/bank/test_bank.py:59: unconditional skip</skipped></testcase><testcase time="0.000" /></testsuite></testsuites>

"""A user replaces the code of the 0.10.0 guide with today's. The sidecar has a refund that the old code recorded."""


async def test_todays_activity_replays_the_refund_of_the_copied_one(lab):
    assert await lab.load("refunds").refund("u-7", "r/1 (é)", "A-17", 2000) == {"id": "re_1"}
    assert lab.provider.refunds == []

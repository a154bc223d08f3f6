"""Type checkers narrow `Tried` on `status`. This is never run, and mypy reports an `ignore` that is not needed."""

from typing import assert_never, assert_type

from onceward import AsyncClient, Client, Outcome, Status, Tried, key_of


def refund(cents: int) -> str:
    return str(cents)


async def async_refund(cents: int) -> str:
    return str(cents)


def with_comparisons(client: Client) -> Tried[str]:
    tried = client.try_once("refund", key_of("u-7", 1), refund, 1, wait=0)
    assert_type(tried.outcome, Outcome)
    assert_type(tried.error, Exception | None)
    print(tried.result)  # type: ignore[union-attr]
    print(tried.delay)  # type: ignore[union-attr]
    client.try_once("refund", "k", refund, "one")  # type: ignore[arg-type]
    if tried.status is Status.DONE:
        assert_type(tried.result, str | None)
        assert_type(tried.replayed, bool)
    elif tried.status == Status.LATER:
        assert_type(tried.delay, float)
    return tried


async def with_match(client: AsyncClient) -> None:
    tried = await client.try_once("refund", "k", async_refund, 1)
    match tried.status:
        case Status.DONE:
            assert_type(tried.result, str | None)
        case Status.LATER:
            assert_type(tried.delay, float)
        case Status.FAILED | Status.REVIEW:
            pass
        case _:
            assert_never(tried)


def with_a_wider_result(tried: Tried[str]) -> Tried[object]:
    return tried

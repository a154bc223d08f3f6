"""Calls to the sidecar, from threads and from asyncio."""

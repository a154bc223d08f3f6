import pytest
from lab import Lab


@pytest.fixture
async def lab(tmp_path, monkeypatch):
    lab = Lab(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("PROVIDER_URL", f"http://127.0.0.1:{lab.provider.server_port}")
    yield lab
    await lab.close()

"""Which user sends a request, by its token or the lack of one."""

import pytest

from ferrolb.sandbox.devserver.access.authentication import Authenticator
from ferrolb.sandbox.devserver.responses.errors import ApiError


@pytest.mark.parametrize("has_anonymous", [False, True])
@pytest.mark.parametrize("token", ["wrong", "right-and-more", "r\udcffght"])
def test_an_unknown_token_is_refused_whether_or_not_one_is_needed(has_anonymous, token):
    authenticator = Authenticator("right", has_anonymous=has_anonymous)
    with pytest.raises(ApiError) as caught:
        authenticator.identify({"authorization": f"Bearer {token}"})
    assert caught.value.refusal.code == 401
    assert token not in caught.value.refusal.message

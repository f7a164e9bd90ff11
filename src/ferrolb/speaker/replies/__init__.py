"""Routes replies for `ferrolb.io/reply-via`, and answers ping for `ferrolb.io/answer-ping`."""

# Without Debian, `make image` runs the stage `builder`. To build only the image, without manifests:
#
#   podman build --tag "localhost/ferrolb:$(python3 scripts/version.py)" .
#   docker build --tag "localhost/ferrolb:$(python3 scripts/version.py)" --file Containerfile .
#
# For nodes of another architecture, add `--platform linux/amd64` or `--platform linux/arm64`.
#
# Like MetalLB's images, it sets no user; the manifests do. The speaker needs root to receive
# its capabilities, and the controller can run as any user.
ARG BASE_IMAGE=docker.io/library/debian:13-slim
FROM $BASE_IMAGE AS builder
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
      ca-certificates libmpdec4 python3-pip
WORKDIR /source
COPY requirements requirements
COPY scripts scripts
# Debian's Python is too old for FerroLB's source. It only fetches the one that the image has.
ARG CONDA_FORGE_MIRROR
ARG PIP_INDEX_URL
ENV PATH=/opt/python/bin:$PATH PYTHONPATH=/source/src:/opt/tools
RUN pip install --quiet --no-deps --require-hashes --target /opt/tools -r requirements/builder.txt \
 && python3 scripts/image_conda.py unpack /opt/python
COPY charts charts
COPY deploy deploy
COPY src src

FROM builder AS build
ARG CONDA_FORGE_MIRROR
ARG PIP_INDEX_URL
ARG DEBIAN_MIRROR=""
ARG DEBIAN_SECURITY_MIRROR=""
RUN python3 scripts/image.py --root /image

FROM scratch
COPY --from=build /image /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
LABEL org.opencontainers.image.title=ferrolb org.opencontainers.image.licenses=Apache-2.0
ENTRYPOINT ["/usr/local/bin/ferrolb"]

# The image that `make image` writes, for where there is docker or podman and no Debian:
#
#   podman build --tag "localhost/ferrolb:$(python3 scripts/version.py)" .
#   docker build --tag "localhost/ferrolb:$(python3 scripts/version.py)" --file Containerfile .
#
# Like MetalLB's images, it sets no user; the manifests do. The speaker needs root to receive
# CAP_NET_RAW, and the controller can run as any user.
FROM docker.io/library/debian:13-slim AS build
RUN apt-get update \
 && apt-get install --yes --no-install-recommends python3-pip python3-pyelftools python3-typing-extensions
WORKDIR /source
COPY requirements requirements
COPY scripts scripts
COPY src src
RUN PYTHONPATH=src python3 scripts/image.py --root /image

FROM scratch
COPY --from=build /image /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
LABEL org.opencontainers.image.title=ferrolb org.opencontainers.image.licenses=Apache-2.0
ENTRYPOINT ["/usr/local/bin/ferrolb"]

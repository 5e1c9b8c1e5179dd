# An image that takes the place of etcd's: the same programs at the same paths. To build it, run this in the folder of
# the unpacked tarball:
#   docker build --tag kvorum-etcd --file share/doc/kvorum/etcd.Containerfile .
FROM scratch
COPY bin/ /usr/bin/
COPY lib/kvorum-etcd/ /usr/local/bin/
# Where libcurl and OpenSSL look for them.
COPY lib/kvorum/ca-certificates.crt /etc/ssl/certs/
COPY lib/kvorum/ca-certificates.crt /usr/lib/ssl/cert.pem
COPY share/doc/kvorum/sbom.cdx.json /usr/share/doc/kvorum/
COPY share/doc/kvorum/licenses/ /usr/share/doc/kvorum/licenses/

ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
WORKDIR /var/lib/etcd/
EXPOSE 2379 2380
CMD ["/usr/local/bin/etcd"]

FROM scratch
COPY raftnode /
VOLUME /data
ENTRYPOINT ["/raftnode"]

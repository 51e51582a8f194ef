$(eval $(call module,chaos/disk/fuse,proxy/base proxy/io chaos/disk,fuse3))
$(eval $(call program,sever-disk,chaos/disk/fuse))

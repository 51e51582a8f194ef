$(eval $(call module,chaos/disk/fuse,proxy/base chaos/disk,fuse3))
$(eval $(call program,sever-disk,chaos/disk/fuse))

# A file that is replaced keeps its ACL. The node has no setfacl, so Python writes the attribute: ann may read and write.
- hosts: all
  gather_facts: false
  tasks:
    - name: set the ACL
      command:
        argv:
          - python3
          - -c
          - |
            import os, struct
            entries = [(1, 6, 0), (2, 6, 1501), (4, 4, 0), (16, 6, 0), (32, 0, 0)]
            os.setxattr('/srv/t/b', 'system.posix_acl_access', b'\2\0\0\0' + b''.join(struct.pack('<HHI', *one) for one in entries))
    - {name: edit, lineinfile: {path: /srv/t/b, line: more}}
    - {name: ann can still read it, command: cat /srv/t/b, become: true, become_user: ann}

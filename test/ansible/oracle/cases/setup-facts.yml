# Mounts, SSH host keys and the version of Python.
- hosts: all
  gather_facts: false
  tasks:
    - {name: mount, shell: "mkdir '/mnt/a b' && mount -t tmpfs -o size=1m,nr_inodes=100 server:/export '/mnt/a b'"}
    - {name: facts, setup: {gather_subset: ["!all", hardware]}}
    - {name: unmount, shell: "umount '/mnt/a b' && rmdir '/mnt/a b'"}
    - {name: key, command: cat /etc/ssh/ssh_host_ed25519_key.pub, register: key}
    - name: results
      debug:
        msg: "{{ [ansible_mounts | selectattr('fstype', 'eq', 'tmpfs') | list, ansible_facts.mounts | length, ansible_python_version,
          ansible_python.version.major, ansible_facts.python.executable, ansible_ssh_host_key_ed25519_public_keytype,
          ansible_ssh_host_key_ed25519_public == key.stdout.split()[1]] | to_json }}"

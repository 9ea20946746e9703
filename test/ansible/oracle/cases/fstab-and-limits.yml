# Swap in an fstab that nothing reads, limits, and a filesystem in a file.
- hosts: all
  gather_facts: false
  ignore_errors: true
  tasks:
    - name: files
      shell: |
        printf '/dev/a / ext4 defaults 0 1\n/dev/b none swap sw 0 0\n/dev/c swap swap sw 0 0\n/dev/d none swap sw 0 0\n' | tee /srv/t/fstab >/srv/t/fstab2
        printf '# limits\n* soft nofile 4096\nann hard core unlimited\n' >/srv/t/limits; truncate -s 1M /srv/image
    - {name: add swap, mount: {fstab: /srv/t/fstab, path: none, src: /swapfile, fstype: swap, opts: sw, state: present}, loop: [1, 2], register: added}
    - {name: remove one swap, mount: {fstab: /srv/t/fstab, path: none, src: /dev/b, state: absent}}
    - {name: remove all swap, mount: {fstab: /srv/t/fstab2, name: "{{ item }}", fstype: swap, state: absent}, loop: [swap, none, none]}
    - name: limits
      pam_limits: "{{ {'dest': '/srv/t/limits', 'domain': '*', 'limit_type': 'soft', 'limit_item': 'nofile'} | combine(item) }}"
      loop:
        - {value: 1024, use_max: true}
        - {value: 1024, use_min: true}
        - {value: -5, limit_item: nice, limit_type: "-", comment: polite}
        - {value: 0, domain: ann, limit_type: hard, limit_item: core, use_max: true}
        - {value: 0, dest: /srv/t/new-limits}
      register: limits
    - {name: wrong limit, pam_limits: {dest: /srv/t/limits, domain: ann, limit_type: soft, limit_item: nofile, value: many}}
    - {name: make, filesystem: {dev: /srv/image, fstype: swap, opts: -L demo}, loop: [1, 2]}
    - {name: another type, filesystem: {dev: /srv/image, fstype: ext4}}
    - {name: label, command: blkid -p -o value -s LABEL /srv/image, register: label}
    - {name: wipe, filesystem: {dev: /srv/image, state: absent}, loop: [1, 2]}
    - {name: remove the image, file: {path: /srv/image, state: absent}}
    - {name: results, debug: {msg: "{{ [added, limits.results | map(attribute='msg'), label.stdout] | to_json }}"}}

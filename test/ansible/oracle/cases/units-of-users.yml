# The scopes user and global, and the arguments that `service` passes on to `systemd`.
- hosts: all
  gather_facts: false
  ignore_errors: true
  tasks:
    - {name: reload without a name, service: {daemon_reload: true}}
    - {name: passed on, service: {unit: demo-old, state: started, masked: false, daemon_reload: true}, register: passed}
    - name: unit file
      copy:
        dest: /etc/systemd/user/demo-user.service
        content: "[Service]\nExecStart=/bin/sleep 600\n[Install]\nWantedBy=default.target\n"
    - {name: for all users, systemd: {name: demo-user, enabled: true, scope: global}, loop: [1, 2]}
    - {name: for no user, systemd_service: {name: demo-user, enabled: false, scope: global}}
    - become: true
      become_user: ann
      block:
        - {name: no systemd of the user, systemd: {name: demo-user, state: started, scope: user}}
        - name: systemd of the user
          shell: install -d -o ann -m 700 /run/user/1501; systemd-run -q -u demo-ann -p Type=notify -p User=ann -p Delegate=yes -E XDG_RUNTIME_DIR=/run/user/1501 /lib/systemd/systemd --user
          become_user: root
        - {name: start, systemd: {name: demo-user, state: started, enabled: true, scope: user, daemon_reload: true}, register: started}
        - {name: start again, service: {name: demo-user, state: started, enabled: true, scope: user}, register: again}
        - {name: a unit of the system, systemd: {name: demo-old, state: stopped, scope: user}}
        - {name: stop, systemd: {name: demo-user, state: stopped, scope: user}}
    - {name: undo, shell: systemctl stop demo-ann; rm -rf /etc/systemd/user/demo-user.service /run/user/1501}
    - {name: results, debug: {msg: "{{ [passed, started, again] | to_json }}"}}

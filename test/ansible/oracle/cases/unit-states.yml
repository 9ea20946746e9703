# Masks, static units, names with a dot, and enablement that changed behind the back of systemd.
- hosts: all
  gather_facts: false
  ignore_errors: true
  tasks:
    - {name: enable, systemd: {name: demo-old, enabled: true, state: started}, register: enabled}
    - {name: remove the link, file: {path: /etc/systemd/system/multi-user.target.wants/demo-old.service, state: absent}}
    - {name: enable again, service: {name: demo-old, enabled: true}}
    - {name: reload only, systemd: {name: demo-old, state: started, daemon_reload: true}, register: reloaded}
    - {name: mask, systemd: {name: demo-old, masked: true, enabled: false, state: stopped}}
    - {name: start while masked, systemd: {name: demo-old, state: started}}
    - {name: unmask, systemd: {name: demo-old, masked: false, enabled: false}}
    - name: static oneshot
      copy: {dest: /etc/systemd/system/demo-1.2.service, content: "[Service]\nType=oneshot\nExecStart=/bin/true\n"}
    - {name: start it, systemd: {name: demo-1.2, state: started, enabled: true}}
    - {name: disable it, systemd: {name: demo-1.2, enabled: false}}
    - {name: missing after a reload, systemd: {name: demo-new, state: stopped, daemon_reload: true}}
    - {name: status of a missing unit, systemd: {name: demo-new}, register: missing}
    - {name: state without a name, systemd: {state: started, daemon_reload: true}}
    - {name: results, debug: {msg: "{{ [enabled, reloaded, reloaded.status.MainPID, missing.status.LoadState] | to_json }}"}}

- hosts: all
  gather_facts: false
  ignore_errors: true
  tasks:
    - {name: one user, getent: {database: passwd, key: ann, service: files}, register: ann}
    - {name: all groups, getent: {database: group}}
    - {name: a name with several lines, getent: {database: services}}
    - {name: missing key, getent: {database: shadow, key: nobody-here}}
    - {name: missing key allowed, getent: {database: shadow, key: nobody-here, fail_key: false}}
    - {name: unknown database, getent: {database: nothing}}
    - {name: entries, debug: {msg: "{{ [ann, ansible_facts.getent_group, getent_services.domain | default(0), getent_shadow] | to_json }}"}}
    - name: units in all states
      shell: |
        cd /etc/systemd/system
        printf '[Service]\nExecStart=/bin/sleep 600\n[Install]\nAlias=demo-alias.service\n' | tee demo-run.service demo-idle.service >demo-each@.service
        printf '[Unit]\nWants=demo-gone.service\n[Service]\nType=oneshot\nExecStart=/bin/false\n' >demo-failed.service
        ln -s /dev/null demo-masked.service
        systemctl -q enable --now demo-run; systemctl start demo-old demo-each@1 demo-failed 2>/dev/null; true
    - {name: service facts, service_facts: }
    - {name: services, debug: {msg: "{{ ansible_facts.services | dict2items | selectattr('key', 'match', 'demo|ssh|dbus') | items2dict | to_json }}"}}

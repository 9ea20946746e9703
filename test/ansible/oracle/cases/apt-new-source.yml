# update_cache downloads the lists however recent they are.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: recent lists, command: apt-get -qq update}
    - name: source
      copy: {dest: /etc/apt/sources.list.d/next.list, content: "deb [trusted=yes] copy:/srv/repository ./\n"}
    - name: publish one package
      shell: cp -R /opt/fake-node/next /srv/repository; sed -i '/^Package..demo-base/,/^$/d' /srv/repository/Packages
    - {name: install, apt: {name: demo-extra, update_cache: true}}
    - {name: publish a new version, command: cp /opt/fake-node/next/Packages /srv/repository/}
    - {name: upgrade, apt: {name: demo-base, state: latest, update_cache: true}}

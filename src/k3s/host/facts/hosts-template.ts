import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { type FileAccess, fileAccessScript, parseFileAccess } from '../../facts/file-access.ts';

/** cloud-init's template of /etc/hosts for this system. */
export interface HostsTemplate {
  readonly path: string;
  readonly access: FileAccess;
  readonly text: string;
  /** Whether cloud-init writes /etc/hosts from it at each boot. */
  readonly isInUse: boolean;
}

/** The value of `manage_etc_hosts` in YAML or JSON. */
const setting = `s/^\\([^#]*[{,]\\)\\{0,1\\}[[:space:]]*["']\\{0,1\\}manage_etc_hosts["']\\{0,1\\}[[:space:]]*:[[:space:]]*["']\\{0,1\\}\\([A-Za-z0-9]*\\).*/\\2/p`;

/**
 * The last setting counts, in cloud-init's order: system, vendor data, user data. A data source can set `manage_etc_hosts` too;
 * then only the comment that the template leaves in /etc/hosts shows it. Source: cc_update_etc_hosts.py of cloud-init.
 */
export const hostsTemplate: Fact<HostsTemplate | undefined> = {
  key: 'content:/etc/cloud/templates#hosts',
  sh: sh`[ -d /etc/cloud/templates ] || exit 0
template=
for id in $( . /etc/os-release; echo "$ID $ID_LIKE"); do
  case $id in ubuntu) id=debian ;; rhel|fedora|centos|amzn|openEuler) id=redhat ;; *suse*|sles|sle-*) id=suse ;; esac
  if [ -f "/etc/cloud/templates/hosts.$id.tmpl" ]; then template=/etc/cloud/templates/hosts.$id.tmpl; break; fi
done
[ -n "$template" ] || exit 0
value=$(for file in /etc/cloud/cloud.cfg /etc/cloud/cloud.cfg.d/*.cfg /var/lib/cloud/instance/vendor-cloud-config.txt /var/lib/cloud/instance/cloud-config.txt; do
  [ ! -f "$file" ] || { cat "$file"; echo; }; done | sed -n ${setting} | tail -n 1)
if [ -z "$value" ] && grep -q manage_etc_hosts /etc/hosts; then value=true; fi
[ ! -e /etc/cloud/cloud-init.disabled ] || value=false
echo "$template \${value:-false}"; ${fileAccessScript(sh`"$template"`)}; cat "$template"`,
  parse: ({ stdout }) => {
    const [first = '', path, value = '', access = ''] = /^(\S+) (\S+)\n(.*)\n/.exec(stdout) ?? [];
    if (path === undefined) return undefined;
    const isInUse = /^(?:true|yes|on|1|template)$/i.test(value);
    return { path, access: parseFileAccess(access), text: stdout.slice(first.length), isInUse };
  },
};

import { shellAssignments } from './env-file.ts';
import { type Directive, otherSpecifiers } from './unit-syntax.ts';

/** The lines that the install script writes or once wrote. Source: `create_systemd_service_file` in install.sh of k3s. */
const standardDirective =
  /^(?:(?:Description|Documentation|Type|ExecStart|Environment|EnvironmentFile)=.*|(?:Wants|After)=network(?:-online)?\.target|WantedBy=multi-user\.target|KillMode=process|Delegate=yes|User=root|LimitNOFILE=1048576|(?:LimitNPROC|LimitCORE|TasksMax)=infinity|TimeoutStartSec=0|Restart=always|RestartSec=5s|ExecStartPre=.*(?:modprobe (?:br_netfilter|overlay)|nm-cloud-setup.*))$/s;

/** Source: `create_openrc_service_file`. */
const standardAssignment =
  /^(?:(?:supervisor|name|command|command_args|output_log|error_log|pidfile)=.*|respawn_delay=5|respawn_max=0)$/s;

/** The keys in a unit that the install script would not write again, apart from variables that can move to the environment file. */
export function editedDirectives(directives: readonly Directive[]): readonly string[] {
  const edited = directives.filter(
    ({ key, value }) =>
      !standardDirective.test(`${key}=${value}`) ||
      (key.startsWith('Environment') && otherSpecifiers(value).length > 0),
  );
  return [...new Set(edited.map(({ key }) => key))];
}

/** The variables in an init script that the install script would not write again. */
export function editedAssignments(script: string): readonly string[] {
  const edited = shellAssignments(script).filter((pair) => !standardAssignment.test(pair.join('=')));
  return [...new Set(edited.map(([name]) => name))];
}

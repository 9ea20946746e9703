import { urlHost } from '../../core/host-address.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';

/** Exit status of a host that has no program to serve or fetch with. */
export const noToolExit = 69;

/** Serves one HTTP request from stdin, in sh. Its argument is the file. */
const shellResponder = `read -r verb asked _; while read -r line && [ "\${#line}" -gt 1 ]; do :; done
[ "$verb $asked" = "GET /$FLEET_SECRET" ] || { printf 'HTTP/1.0 404 Not Found\\r\\n\\r\\n'; exit; }
printf 'HTTP/1.0 200 OK\\r\\nContent-Length: %s\\r\\n\\r\\n' "$(stat -c %s -- "$1")"; exec cat -- "$1"`;

/** Fetches into a file. The secret comes from the environment, because other users can read arguments. */
const perlClient = `use strict;use IO::Socket::IP;my($address,$port,$path)=@ARGV;
my $source=IO::Socket::IP->new(PeerAddr=>$address,PeerPort=>$port,Proto=>'tcp',Timeout=>${scaled(5)}) or die "cannot connect\\n";
syswrite $source,"GET /$ENV{FLEET_SECRET} HTTP/1.0\\r\\n\\r\\n";my $head='';
while($head!~/\\r\\n\\r\\n/){sysread($source,my $byte,1) or die "no answer\\n";$head.=$byte}
$head=~m{^HTTP/1\\.\\d 200} or die "refused\\n";open(my $file,'>:raw',$path) or die "cannot write\\n";
while(sysread($source,my $piece,262144)){syswrite($file,$piece)==length $piece or die "cannot write\\n"}close $file or die "cannot write\\n"`;

/**
 * Serves one file at one address of the host, under a secret path, with systemd, or on Alpine with the httpd of busybox-extras. It exits
 * when the connection closes its stdin, or after `lifeS` seconds. Its first line is `port N`; without either program it exits with
 * `noToolExit`. The port is below those of Kubernetes services and of outgoing connections.
 */
export function serveScript(address: string, path: string, secret: string, lifeS: number): ShellScript {
  return sh`FLEET_SECRET=${secret}; export FLEET_SECRET
[ -f ${path} ] || exit 1
umask 077; port=$((20000 + $(printf %s "$FLEET_SECRET" | cksum | cut -d ' ' -f 1) % 10000)); folder=/run/fleet/serve.$$
if command -v systemd-socket-activate > /dev/null 2>&1; then
  set -- systemd-socket-activate --accept --inetd -E FLEET_SECRET -l ${urlHost(address)}:"$port" sh -c ${shellResponder} sh ${path}
else
  for box in busybox busybox-extras ''; do "$box" httpd --help > /dev/null 2>&1 && break; done
  [ -n "$box" ] || exit ${noToolExit}
  mkdir -p "$folder" && ln -s ${path} "$folder/$FLEET_SECRET" || exit 1
  set -- "$box" httpd -f -p ${urlHost(address)}:"$port" -h "$folder"
fi
trap 'kill $server $watch 2> /dev/null; wait $server 2> /dev/null; rm -rf "$folder"' EXIT; trap 'exit 3' HUP INT PIPE TERM
"$@" > /dev/null 2>&1 < /dev/null & server=$!
( trap 'kill $!; exit' TERM; sleep ${lifeS} & wait; kill $server; rm -rf "$folder" ) > /dev/null 2>&1 < /dev/null & watch=$!
until case "$(cat /proc/net/tcp*)" in *":$(printf %04X "$port") 00000000"*) ;; *) false ;; esac; do
  kill -0 "$server" 2> /dev/null || exit 4
  sleep 0.1 || sleep 1
done
echo "port $port"
cat > /dev/null`;
}

/**
 * Fetches the file from `serveScript` into `$part`, without a proxy. Exits with `noToolExit` if the host
 * has no program for it. Minimal Debian and Ubuntu have only Perl, Alpine has only BusyBox, and the other families have curl.
 */
export function fetchScript(address: string, port: number, secret: string): ShellScript {
  return sh`FLEET_SECRET=${secret}
if command -v curl > /dev/null 2>&1; then
  printf 'url = "http://%s:%s/%s"\\n' ${urlHost(address)} ${port} "$FLEET_SECRET" | curl -fsS --noproxy '*' --connect-timeout ${scaled(5)} --speed-limit 1000 --speed-time ${scaled(30)} -K - -o "$part"
elif perl -MIO::Socket::IP -e 1 2> /dev/null; then
  FLEET_SECRET=$FLEET_SECRET perl -e ${perlClient} ${address} ${port} "$part"
elif busybox nc --help > /dev/null 2>&1; then
  printf 'GET /%s HTTP/1.0\\r\\n\\r\\n' "$FLEET_SECRET" | busybox nc -w ${scaled(30)} ${address} ${port} | {
    read -r _ status _ && [ "$status" = 200 ] || exit 1
    while read -r line && [ "\${#line}" -gt 1 ]; do :; done
    cat > "$part"
  }
else
  exit ${noToolExit}
fi || exit 1`;
}

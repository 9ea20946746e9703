import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';

/** Exit status of a host that has no program to serve or fetch with. */
export const noToolExit = 69;

/** Serves one file under a secret path until stdin ends or the time is over. Prints `port N` when it listens. */
const pythonServer = `import os,socket,sys,threading
address,path,life=sys.argv[1],sys.argv[2],int(sys.argv[3]);wanted=('/'+os.environ.pop('FLEET_SECRET')).encode()
def until_told():
    sys.stdin.buffer.read();os._exit(0)
threading.Thread(target=until_told,daemon=True).start()
timer=threading.Timer(life,lambda:os._exit(3));timer.daemon=True;timer.start()
listener=socket.socket(socket.AF_INET6 if ':' in address else socket.AF_INET)
listener.bind((address,0));listener.listen(8)
print('port',listener.getsockname()[1],flush=True)
def answer(peer):
    try:
        peer.settimeout(30);request=b''
        while b'\\r\\n\\r\\n' not in request and len(request)<8192:
            piece=peer.recv(4096)
            if not piece: return
            request+=piece
        if request.split(b' ')[:2]!=[b'GET',wanted]:
            peer.sendall(b'HTTP/1.0 404 Not Found\\r\\n\\r\\n');return
        with open(path,'rb') as file:
            size=os.fstat(file.fileno()).st_size
            peer.sendall(b'HTTP/1.0 200 OK\\r\\nContent-Length: %d\\r\\n\\r\\n'%size);peer.sendfile(file)
    except OSError: pass
    finally: peer.close()
while True: threading.Thread(target=answer,args=(listener.accept()[0],),daemon=True).start()`;

/** The same in Perl: a child serves until its alarm, while the parent waits for the end of stdin or of the child. */
const perlServer = `use strict;use IO::Socket::IP;
my($address,$path,$life)=@ARGV;my $wanted='/'.delete $ENV{FLEET_SECRET};
my $listener=IO::Socket::IP->new(LocalAddr=>$address,LocalPort=>0,Listen=>8,Proto=>'tcp') or exit 4;
$|=1;print 'port ',$listener->sockport,"\\n";
my $child=fork;exit 4 unless defined $child;
if(!$child){alarm $life;close STDIN;$SIG{PIPE}='IGNORE';
while(my $peer=$listener->accept){my $request='';
while($request!~/\\r\\n\\r\\n/&&length($request)<8192){sysread($peer,my $piece,4096) or last;$request.=$piece}
my($verb,$asked)=split / /,$request;
if(($verb||'') ne 'GET'||($asked||'') ne $wanted){syswrite $peer,"HTTP/1.0 404 Not Found\\r\\n\\r\\n";close $peer;next}
open(my $file,'<:raw',$path) or exit 4;my $size=-s $file;
syswrite $peer,"HTTP/1.0 200 OK\\r\\nContent-Length: $size\\r\\n\\r\\n";
while(my $got=sysread($file,my $piece,262144)){my $at=0;while($at<$got){my $sent=syswrite($peer,$piece,$got-$at,$at);last unless $sent;$at+=$sent}last if $at<$got}
close $file;close $peer}exit 0}
$SIG{CHLD}=sub{exit 3};$SIG{$_}=sub{kill 9,$child;exit 3} for qw(HUP TERM INT PIPE);
1 while sysread(STDIN,my $piece,4096);$SIG{CHLD}='IGNORE';kill 9,$child;exit 0`;

/** Answers one request from stdin, in sh. Its argument is the file. */
const shellAnswer = `read -r verb asked _; while read -r line && [ "\${#line}" -gt 1 ]; do :; done
[ "$verb $asked" = "GET /$FLEET_SECRET" ] || { printf 'HTTP/1.0 404 Not Found\\r\\n\\r\\n'; exit; }
printf 'HTTP/1.0 200 OK\\r\\nContent-Length: %s\\r\\n\\r\\n' "$(stat -c %s -- "$1")"; exec cat -- "$1"`;

/** Fetches into a file. The secret comes from the environment, because others can read arguments. */
const pythonClient = `import os,sys,urllib.request
address,port,path=sys.argv[1:4];host='[%s]'%address if ':' in address else address
opener=urllib.request.build_opener(urllib.request.ProxyHandler({}))
with opener.open('http://%s:%s/%s'%(host,port,os.environ.pop('FLEET_SECRET')),timeout=${scaled(30)}) as source, open(path,'wb') as target:
    while True:
        piece=source.read(1048576)
        if not piece: break
        target.write(piece)`;

const perlClient = `use strict;use IO::Socket::IP;my($address,$port,$path)=@ARGV;
my $source=IO::Socket::IP->new(PeerAddr=>$address,PeerPort=>$port,Proto=>'tcp',Timeout=>${scaled(5)}) or die "cannot connect\\n";
syswrite $source,"GET /$ENV{FLEET_SECRET} HTTP/1.0\\r\\n\\r\\n";my $head='';
while($head!~/\\r\\n\\r\\n/){sysread($source,my $byte,1) or die "no answer\\n";$head.=$byte}
$head=~m{^HTTP/1\\.\\d 200} or die "refused\\n";open(my $file,'>:raw',$path) or die "cannot write\\n";
while(sysread($source,my $piece,262144)){syswrite($file,$piece)==length $piece or die "cannot write\\n"}close $file or die "cannot write\\n"`;

/**
 * Serves one file at one address of the host, under a secret path, with what the host has: Python, Perl, systemd (the only one on
 * Arch, Flatcar and Fedora CoreOS) or BusyBox's httpd, which is a program of its own on Alpine. It ends with its stdin, which the
 * connection closes, or when its time is over. Its first line is `port N`; without any of these programs it exits with
 * `noToolExit`. Ports that are chosen here are below those of Kubernetes services and of outgoing connections.
 */
export function serveScript(address: string, path: string, secret: string, lifeS: number): ShellScript {
  return sh`FLEET_SECRET=${secret}; export FLEET_SECRET
[ -f ${path} ] || exit 1
for python in python3 /usr/libexec/platform-python; do
  command -v "$python" > /dev/null 2>&1 && exec "$python" -c ${pythonServer} ${address} ${path} ${lifeS}
done
if perl -MIO::Socket::IP -e 1 2> /dev/null; then exec perl -e ${perlServer} ${address} ${path} ${lifeS}; fi
umask 077; port=$((20000 + $(printf %s "$FLEET_SECRET" | cksum | cut -d ' ' -f 1) % 10000)); folder=/run/fleet/serve.$$
if command -v systemd-socket-activate > /dev/null 2>&1; then
  set -- systemd-socket-activate --accept --inetd -E FLEET_SECRET -l ${bracketed(address)}:"$port" sh -c ${shellAnswer} sh ${path}
else
  for box in busybox busybox-extras ''; do "$box" httpd --help > /dev/null 2>&1 && break; done
  [ -n "$box" ] || exit ${noToolExit}
  mkdir -p "$folder" && ln -s ${path} "$folder/$FLEET_SECRET" || exit 1
  set -- "$box" httpd -f -p ${bracketed(address)}:"$port" -h "$folder"
fi
trap 'kill $server $watch 2> /dev/null; wait $server 2> /dev/null; rm -rf "$folder"' EXIT; trap 'exit 3' HUP INT PIPE TERM
"$@" > /dev/null 2>&1 < /dev/null & server=$!
( sleep ${lifeS}; kill $server; rm -rf "$folder" ) > /dev/null 2>&1 < /dev/null & watch=$!
until case "$(cat /proc/net/tcp*)" in *":$(printf %04X "$port") 00000000"*) ;; *) false ;; esac; do
  kill -0 "$server" 2> /dev/null || exit 4
  sleep 0.1 || sleep 1
done
echo "port $port"
cat > /dev/null`;
}

function bracketed(address: string): string {
  return address.includes(':') ? `[${address}]` : address;
}

/**
 * Fetches what `serveScript` serves into `$part`, without a proxy, and prints `at N` every second. Exits with `noToolExit` if the
 * host has no program for it.
 */
export function fetchScript(address: string, port: number, secret: string): ShellScript {
  return sh`FLEET_SECRET=${secret}
( while sleep 1 > /dev/null 2>&1 < /dev/null; do echo "at $(stat -c %s -- "$part" 2> /dev/null || echo 0)"; done ) & teller=$!
trap 'kill $teller 2> /dev/null' EXIT; trap 'exit 1' HUP INT PIPE TERM
if command -v curl > /dev/null 2>&1; then
  printf 'url = "http://%s:%s/%s"\\n' ${bracketed(address)} ${port} "$FLEET_SECRET" | curl -fsS --noproxy '*' --connect-timeout ${scaled(5)} --speed-limit 1000 --speed-time ${scaled(30)} -K - -o "$part"
elif command -v python3 > /dev/null 2>&1; then
  FLEET_SECRET=$FLEET_SECRET python3 -c ${pythonClient} ${address} ${port} "$part"
elif perl -MIO::Socket::IP -e 1 2> /dev/null; then
  FLEET_SECRET=$FLEET_SECRET perl -e ${perlClient} ${address} ${port} "$part"
elif wget --version > /dev/null 2>&1; then
  printf 'http://%s:%s/%s\\n' ${bracketed(address)} ${port} "$FLEET_SECRET" | wget -q --no-proxy -t 1 -T ${scaled(30)} --connect-timeout=${scaled(5)} -O "$part" -i -
elif busybox nc --help > /dev/null 2>&1; then
  printf 'GET /%s HTTP/1.0\\r\\n\\r\\n' "$FLEET_SECRET" | busybox nc -w ${scaled(30)} ${address} ${port} | {
    read -r _ status _ && [ "$status" = 200 ] || exit 1
    while read -r line && [ "\${#line}" -gt 1 ]; do :; done
    cat > "$part"
  }
else
  exit ${noToolExit}
fi || exit 1
kill $teller 2> /dev/null; trap - EXIT`;
}

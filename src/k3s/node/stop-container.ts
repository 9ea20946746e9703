import { type ShellScript, sh } from '../../core/shell.ts';

/** The default `terminationGracePeriodSeconds`, for a container whose runtime does not report one. */
const defaultGraceS = 30;

/** A longer `terminationGracePeriodSeconds` is cut to this. */
export const longestGraceS = 1800;

/** awk functions. `string` decodes the JSON string at the start of a text, and leaves the text after it in `rest`. */
const json = String.raw`function after(text, key) { return match(text, key "\": *") ? substr(text, RSTART + RLENGTH) : "" }
function digit(text, at) { return index("123456789abcdef", tolower(substr(text, at, 1))) }
function string(text,  done, mark, letter) {
  rest = ""; done = ""
  if (substr(text, 1, 1) != "\"") return ""
  text = substr(text, 2)
  while (match(text, /["\\]/)) {
    done = done substr(text, 1, RSTART - 1); mark = substr(text, RSTART, 1); rest = substr(text, RSTART + 1)
    if (mark == "\"") break
    letter = substr(rest, 1, 1); text = substr(rest, letter == "u" ? 6 : 2)
    if (letter == "u") letter = sprintf("%c", digit(rest, 4) * 16 + digit(rest, 5))
    else if (index("nrt", letter)) letter = substr("\n\r\t", index("nrt", letter), 1)
    done = done letter
  }
  return done
}
function field(text, key) { return string(after(text, key)) }
function word(text) { gsub(/'/, "'\"'\"'", text); return " '" text "'" }`;

/**
 * The kubelet gives each container the settings for its end, because the pod can be deleted while the kubelet is down. Real-time signals
 * get the numbers that containerd uses, which are not those of musl.
 * Source: pkg/kubelet/kuberuntime/labels.go of Kubernetes.
 */
const toCalls = String.raw`${json}
function hook(handler,  words, port) {
  if (handler ~ /^[{]"sleep"/) return " sleep " (after(handler, "seconds") + 0)
  if (handler ~ /^[{]"exec"/) {
    words = " exec_in" word($1); rest = after(handler, "command")
    while (rest ~ /^[[,]"/) words = words word(string(substr(rest, 2)))
    return words
  }
  if (handler !~ /^[{]"httpGet"/) return ""
  port = field(handler, "\"port")
  port = port == "" ? after(handler, "\"port") : after(field($0, "io.kubernetes.container.ports"), "\"name\":\"" port "\",[^}]*containerPort")
  words = " http_get" word(tolower(field(handler, "\"scheme"))) word(field(handler, "\"host")) " " (port + 0) word(field(handler, "\"path"))
  rest = after(handler, "httpHeaders")
  while (after(rest, "\"name") != "") { words = words " --header" word(field(rest, "\"name")) "': '"; words = words substr(word(field(rest, "\"value")), 2) }
  return words
}
NF {
  grace = field($0, "io.kubernetes.pod.terminationGracePeriod")
  grace = grace !~ /^[0-9]+$/ ? ${defaultGraceS} : grace + 0 > ${longestGraceS} ? ${longestGraceS} : grace + 0
  signal = toupper(field($0, "\"StopSignal")); sub(/^SIG/, "", signal)
  if (signal ~ /^RTM(IN|AX)/) signal = (signal ~ /^RTMIN/ ? 34 : 64) + substr(signal, 6)
  print "on_container" word($1) word(field($0, "io.kubernetes.pod.uid")) " " grace word(signal == "" ? "TERM" : signal) hook(field($0, "io.kubernetes.container.preStopHandler"))
}`;

/** Reads lines `ID JSON`, and prints for each the shell command `on_container ID POD_UID GRACE SIGNAL HOOK…`. */
export const containerCalls: ShellScript = sh`LC_ALL=C awk ${toCalls}`;

/** A pod's address follows the fixed entries of its hosts file. A pod in the host's network has a copy of the host's file. */
const httpGet = sh`http_get() {
  host=$2
  [ -n "$host" ] || host=$(awk '/host network/ { exit } found { print $1; exit } /ip6-allrouters/ { found = 1 }' "$kubelet_root/pods/$pod/etc-hosts")
  case $host in *:*) host=[$host] ;; esac
  url=\${1:-http}://\${host:-127.0.0.1}:$3/\${4#/}; shift 4
  unset http_proxy https_proxy HTTPS_PROXY all_proxy ALL_PROXY
  if command -v curl; then curl -gks -m "$grace" "$@" "$url"; else timeout "$grace" wget -q -O - --no-check-certificate "$@" "$url"; fi
}`;

/**
 * Defines `end_container ID POD_UID GRACE SIGNAL HOOK…`, which does what the kubelet does: the preStop hook counts towards the grace
 * period, its failure changes nothing, and the container has at least 2 s after its signal.
 * @see https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#pod-termination
 */
export const endContainerFunction: ShellScript = sh`${httpGet}
end_container() {
  id=$1 pod=$2 grace=$3 signal=$4; shift 4
  if [ $# -gt 0 ]; then
    begun=$(date +%s)
    "$@" &
    await_jobs "$grace" $! || kill $!
    grace=$((grace + begun - $(date +%s)))
  fi
  [ "$grace" -ge 2 ] || grace=2
  stop_container "$id" "$grace" "$signal" &
  await_jobs $((grace + 20)) $! || kill $!
}`;

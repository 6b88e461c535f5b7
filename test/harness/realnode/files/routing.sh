{{if .IPv6 -}}
echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
# The detection of duplicates would keep each new address unusable for a second or two.
for setting in /proc/sys/net/ipv6/conf/*/accept_dad; do echo 0 >"$setting"; done
{{- else -}}
echo 1 >/proc/sys/net/ipv4/ip_forward
{{- end}}

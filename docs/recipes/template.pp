# Renders server.properties, and restarts the node in its turn. See ../templates.md.
class kafka_node (
  Pattern[/\A(broker|controller)\/\d+\z/] $member,
  Enum['zookeeper', 'brokers-in-migration', 'brokers-migrated', 'quorum-provisioned', 'finalized'] $phase,
  String $voters,
  String $zookeeper,
  String $other_lines,
  String $properties = '/etc/kafka/server.properties',
  String $restart = 'systemctl restart kafka',
  String $recipes = '/usr/share/kraft-check',
  Array[String] $accept = [],
  Optional[Enum['repair', 'first-file']] $delivery = undef,
) {
  [$role, $id] = $member.split('/')

  # --strict refuses any change that isn't part of the step.
  $accepted = $accept.map |$finding| { "--accept ${finding}" }.join(' ')
  $flags = "--strict --installed-as ${properties} ${accepted}"
  $purpose = if $delivery { "--${delivery}" }

  # The lines that depend on the phase. kraft-check plan prints those that your cluster needs in addition.
  $template = @(END)
    <% if $phase in ['zookeeper', 'brokers-in-migration'] { -%>
    broker.id=<%= $id %>
    <% } else { -%>
    node.id=<%= $id %>
    process.roles=<%= $role %>
    <% } -%>
    <% if $phase != 'zookeeper' { -%>
    controller.listener.names=CONTROLLER
    listener.security.protocol.map=SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
    controller.quorum.voters=<%= $voters %>
    <% } -%>
    <% if $phase in ['quorum-provisioned', 'brokers-in-migration'] { -%>
    zookeeper.metadata.migration.enable=true
    <% } -%>
    <% unless $phase in ['brokers-migrated', 'finalized'] { -%>
    zookeeper.connect=<%= $zookeeper %>
    <% } -%>
    <%= $other_lines %>
    | END

  # Puppet deletes a link before it runs validate_cmd, so a node that waits for its turn would have no file.
  exec { 'refuse a link':
    command  => "echo ${properties} is a link. Set properties to its target.; false",
    onlyif   => "test -L ${properties}",
    provider => shell,
    before   => File[$properties],
  }

  # The file notifies no service, because the agents of several hosts can change their files at the same time.
  file { $properties:
    content      => inline_epp($template),
    show_diff    => false,
    validate_cmd => "${recipes}/check-file.sh ${phase} ${member} % ${flags} ${purpose}",
  }

  unless $phase in ['zookeeper', 'quorum-provisioned'] or $delivery {
    $gate = "kraft-check gate ${phase} ${member} --server-properties ${properties} ${flags}"

    # Puppet hides the output of validate_cmd and onlyif, and only logs that of a command after its end.
    exec { 'show the answer and the warnings':
      command   => "${gate} -o lines | grep -E '^(answer|warning|not-tried) '",
      onlyif    => $gate,
      provider  => shell,
      logoutput => true,
      require   => File[$properties],
    }

    exec { 'restart Kafka in its turn':
      command     => "${restart} && kraft-check stage ${phase} ${member} --wait",
      onlyif      => $gate,
      provider    => shell,
      timeout     => 1800,
      refreshonly => true,
      subscribe   => Exec['show the answer and the warnings'],
    }
  }
}

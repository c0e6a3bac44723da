from acemq import App, Credentials, Tls

app = App(
    "amqps://rabbit-1.example,rabbit-2.example/shop",
    name="shipping",
    credentials=Credentials.env("BROKER_USER", "BROKER_PASSWORD"),
    tls=Tls(ca_file="/etc/ssl/shop-authority.pem"),
)
